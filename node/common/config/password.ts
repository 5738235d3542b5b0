/** Keeps a password out of logs: neither JSON nor `inspect` shows a private field. */
export class Password {
  readonly #text: string;

  constructor(text: string) {
    this.#text = text;
  }

  reveal(): string {
    return this.#text;
  }
}

/** Numbers, times and other people's texts, as the page writes them. */
import { printable } from '../../../../core/printable.ts';

export function counted(count: number, one: string, many = `${one}s`): string {
  return `${count.toLocaleString('en')} ${count === 1 ? one : many}`;
}

export function sizeText(bytes: number): string {
  if (bytes < 1000) return counted(bytes, 'byte');
  return bytes < 1e6 ? `${(bytes / 1e3).toFixed(1)} kB` : `${(bytes / 1e6).toFixed(1)} MB`;
}

/** A board that knows nothing of its card's wear reports only the device's name. */
export function cardText(card: string): string {
  return card.includes(',') ? card : `${card}, life left not known`;
}

/** With a capital letter and a full stop. */
export function sentence(text: string): string {
  const whole = printable(/[.?]$/.test(text) ? text : `${text}.`);
  return whole.replace(/^[a-z](?=[a-z]*[ ,])/, (letter) => letter.toUpperCase());
}

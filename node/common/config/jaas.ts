/**
 * Reads SASL users and logins from a JAAS file, in the syntax of Java's login configuration:
 *
 *     Server { org.apache.zookeeper.server.auth.DigestLoginModule required user_bob="secret"; };
 *
 * Only the sections that are asked for must be usable, so a file can be shared with other software.
 * An error gives the line number but never the text: after a stray quote, any token may be a
 * password.
 */
import type { SaslLogin, SaslUsers } from '../formats/digest-md5.ts';
import { decodeFile, readFileBytes, TextFileError } from './text-file.ts';

export const JAAS_BYTES_MAX = 256 * 1024;

/** The message includes the file, the line and the remedy. */
export class JaasError extends Error {
  override readonly name = 'JaasError';
  /** The system error code, if the file could not be read. */
  readonly code: string | undefined;

  constructor(message: string, code?: string) {
    super(message);
    this.code = code;
  }
}

/** Reads the file, unless its `content` is given. Throws JaasError. */
export function readJaasFile(file: string, content?: Buffer | string): JaasFile {
  try {
    const source = content ?? readFileBytes(file, JAAS_BYTES_MAX);
    return new JaasFile(file, decodeFile(file, source, stripJaasComments));
  } catch (error) {
    throw error instanceof TextFileError ? new JaasError(error.message, error.code) : error;
  }
}

export function stripJaasComments(text: string): string {
  return text.replace(new RegExp(TOKEN, 'gsuy'), (token) =>
    token.startsWith('/') ? token.replace(/[^\n]/g, '') : token,
  );
}

/** The constructor and all methods but `has` throw JaasError. */
export class JaasFile {
  readonly file: string;
  readonly #text: string;
  readonly #sections: ReadonlyMap<string, Section>;

  constructor(file: string, text: string) {
    this.file = file;
    this.#text = text;
    if (text.length > JAAS_BYTES_MAX) {
      throw new JaasError(`${file} is larger than ${JAAS_BYTES_MAX} bytes; is it the right file?`);
    }
    this.#sections = parseSections(new Tokens(file, text));
  }

  has(section: string): boolean {
    return this.#sections.has(section);
  }

  /** The `user_NAME="PASSWORD"` options of a section such as Server or QuorumServer. */
  users(section: string): SaslUsers {
    const users = new Map<string, string>();
    for (const [key, value] of this.#section(section).options) {
      if (key.startsWith('user_')) users.set(key.slice('user_'.length), this.#literal(value));
    }
    return users;
  }

  /** The `username` and `password` options of a section such as Client or QuorumLearner. */
  login(section: string): SaslLogin {
    const { options, line } = this.#section(section);
    const [username, password] = [options.get('username'), options.get('password')];
    if (username === undefined || username.text === '' || password === undefined) {
      throw errorAt(this.file, line, `the section ${section} needs a username and a password`);
    }
    return { username: this.#literal(username), password: this.#literal(password) };
  }

  /**
   * The text with this user's password set, or with the user removed if `password` is null.
   * Everything else stays as it is. A missing section is added.
   */
  withUser(section: string, user: string, password: string | null): string {
    const text = this.#text;
    const newline = text.includes('\r\n') ? '\r\n' : '\n';
    const quoted = quote(password ?? '');
    const line = `${newline}    ${quoteUnlessWord(`user_${user}`)}=${quoted}`;
    const module = `  ${DIGEST_MODULE} required${line};${newline}`;
    if (!this.has(section)) {
      const gap = text === '' || text.endsWith('\n') ? '' : newline;
      const name = quoteUnlessWord(section);
      return password === null ? text : `${text}${gap}${name} {${newline}${module}};${newline}`;
    }
    const { assignments, digestFlag, end } = this.#section(section);
    const own = assignments.filter(({ key }) => key.text === `user_${user}`);
    if (own.length > 0 || password === null)
      return own.reduceRight(
        (it, { key, value }) =>
          password === null
            ? cut(it, key.start, value.end)
            : it.slice(0, value.start) + quoted + it.slice(value.end),
        text,
      );
    if (digestFlag === undefined) return text.slice(0, end) + module + text.slice(end);
    // The user comes first, so that the comments behind the other options stay with them.
    const at =
      digestFlag.end + (/^[ \t]*\/\/[^\r\n]*/.exec(text.slice(digestFlag.end))?.[0].length ?? 0);
    return text.slice(0, at) + line + text.slice(at);
  }

  #section(name: string): Section {
    const section = this.#sections.get(name);
    if (section === undefined) throw new JaasError(`${this.file} has no section ${name}; add it`);
    const kerberos = section.modules.find(({ text }) => text.endsWith('Krb5LoginModule'));
    if (kerberos === undefined) return section;
    const reason = 'uses Kerberos (Krb5LoginModule), which Picket does not support';
    const remedy = 'use DigestLoginModule or TLS certificates';
    throw errorAt(this.file, kerberos.line, `the section ${name} ${reason}; ${remedy}`);
  }

  /**
   * Rejects a value with `${name}`, which Java would replace with a system property. Taken
   * literally, the placeholder would be a guessable password.
   */
  #literal({ text, line }: Token): string {
    const start = text.indexOf('${');
    if (start === -1 || !text.includes('}', start)) return text;
    throw errorAt(this.file, line, 'Picket cannot expand Java system properties; write the value');
  }
}

interface Section {
  readonly line: number;
  readonly modules: Token[];
  /** The options of all modules. As in Java, the last value of a repeated option wins. */
  readonly options: Map<string, Token>;
  /** Every option, also a repeated one. */
  readonly assignments: { readonly key: Token; readonly value: Token }[];
  /** The control flag of the DigestLoginModule, which its options follow. */
  digestFlag?: Token;
  /** The offset of the closing brace. */
  end: number;
}

const DIGEST_MODULE = 'org.apache.zookeeper.server.auth.DigestLoginModule';

function quote(text: string): string {
  return `"${text.replace(/["\\]/g, '\\$&')}"`;
}

function quoteUnlessWord(text: string): string {
  return /^[A-Za-z][\w.-]*$/.test(text) ? text : quote(text);
}

/** Also removes the line, if that leaves it empty, and lets a lone `;` close the previous one. */
function cut(text: string, start: number, end: number): string {
  const [before, after] = [text.slice(0, start), text.slice(end)];
  const rest = before.replace(/\r?\n[ \t]*$/, '');
  const isEmpty = /^[ \t]*\r?\n/.test(after);
  const canClose = /^;[ \t]*\r?\n/.test(after) && !/\/\/[^\n]*$/.test(rest);
  return (isEmpty || canClose ? rest : before) + after;
}

const CONTROL_FLAG = /^(required|requisite|sufficient|optional)$/i;

function parseSections(tokens: Tokens): Map<string, Section> {
  const sections = new Map<string, Section>();
  while (!tokens.skip('end')) {
    const { text: name, line } = tokens.take('text', 'a section name, such as Server');
    const previous = sections.get(name);
    if (previous !== undefined) {
      throw errorAt(tokens.file, line, `this section is already defined on line ${previous.line}`);
    }
    const section: Section = { line, modules: [], options: new Map(), assignments: [], end: 0 };
    tokens.take('{', '{ after the section name');
    while (!tokens.skip('}')) parseModule(tokens, section);
    section.end = tokens.previousStart;
    tokens.take(';', '; after the } of the section');
    sections.set(name, section);
  }
  return sections;
}

function parseModule(tokens: Tokens, section: Section): void {
  const { modules, options, assignments } = section;
  modules.push(tokens.take('text', 'a login module, or the } that ends the section'));
  const expectedFlag = 'the word required after the login module; only its last option ends with ;';
  const flag = tokens.take('text', expectedFlag);
  if (!CONTROL_FLAG.test(flag.text)) {
    throw errorAt(tokens.file, flag.line, `expected ${expectedFlag}`);
  }
  if (modules.at(-1)?.text.endsWith('DigestLoginModule')) section.digestFlag = flag;
  while (!tokens.skip(';')) {
    const key = tokens.take('text', 'another option, or ; after the last one');
    tokens.take('=', '= after the name of an option');
    const value = tokens.take('text', 'a value in double quotes');
    options.set(key.text, value);
    assignments.push({ key, value });
  }
}

interface Token {
  /** `text` is a bare word or a quoted string; the others are punctuation. */
  readonly kind: string;
  readonly text: string;
  readonly line: number;
  /** Offsets in the file's text. */
  readonly start: number;
  readonly end: number;
}

/** Whitespace or a comment, a quoted string, a bare word, or punctuation. */
const TOKEN = /\s+|\/\/[^\n]*|\/\*.*?\*\/|"((?:[^"\\\n]|\\[^\n])*)"|([\w$*.\p{L}-]+)|([{};=])/suy;

class Tokens {
  readonly file: string;
  readonly #tokens: Token[] = [];
  readonly #end: Token;
  #index = 0;

  constructor(file: string, text: string) {
    this.file = file;
    let line = 1;
    for (let at = 0; at < text.length; at = TOKEN.lastIndex) {
      TOKEN.lastIndex = at;
      const match = TOKEN.exec(text);
      if (match === null) throw errorAt(file, line, describeUnexpectedText(text.slice(at, at + 2)));
      const [whole, quoted, word, punctuation] = match;
      const value = quoted === undefined ? word : unescapeString(quoted);
      const place = { line, start: at, end: TOKEN.lastIndex };
      if (value !== undefined) this.#tokens.push({ kind: 'text', text: value, ...place });
      else if (punctuation !== undefined)
        this.#tokens.push({ kind: punctuation, text: '', ...place });
      else line += whole.split('\n').length - 1;
    }
    this.#end = {
      kind: 'end',
      text: '',
      line: this.#tokens.at(-1)?.line ?? 1,
      start: text.length,
      end: text.length,
    };
  }

  get previousStart(): number {
    return this.#tokens[this.#index - 1]?.start ?? 0;
  }

  skip(kind: string): boolean {
    const isNext = this.#peek().kind === kind;
    if (isNext) this.#index += 1;
    return isNext;
  }

  take(kind: string, expected: string): Token {
    const token = this.#peek();
    if (!this.skip(kind)) throw errorAt(this.file, token.line, `expected ${expected}`);
    return token;
  }

  #peek(): Token {
    return this.#tokens[this.#index] ?? this.#end;
  }
}

function describeUnexpectedText(start: string): string {
  if (start.startsWith('"')) return 'a double quote is not closed on this line';
  if (start === '/*') return 'this comment is not closed with */';
  const remedy = 'put names and values in straight double quotes, and start comments with //';
  return `unexpected character; ${remedy}`;
}

const ESCAPES = new Map(
  Object.entries({ a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' }),
);

/** The escapes of Java's StreamTokenizer: those of C, octal included, but no \u. */
function unescapeString(text: string): string {
  return text.replace(/\\(?:([0-3][0-7]{2}|[0-7]{1,2})|(.))/gs, (_, octal?: string, char = '') =>
    octal === undefined
      ? (ESCAPES.get(char) ?? char)
      : String.fromCharCode(Number.parseInt(octal, 8)),
  );
}

function errorAt(file: string, line: number, reason: string): JaasError {
  return new JaasError(`${file}:${line}: ${reason}`);
}

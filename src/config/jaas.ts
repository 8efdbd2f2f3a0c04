import { javaSecurityOption, type Variables } from '../base/java_options.ts';
import { UnreadableFile, type SecretSource } from './secrets.ts';
import { InvalidValue } from './value.ts';

/** One entry of a JAAS configuration: `org.example.SomeLoginModule required name="value";` */
export interface LoginModule {
  readonly className: string;
  readonly options: ReadonlyMap<string, string>;
}

/** The file of JAAS configurations that Kafka's scripts pass to Java. */
export interface JaasFile {
  readonly path: string;
  /** The variable that names it. */
  readonly variable: string;
  /** Returns the login modules by the name of their section, such as `KafkaServer`. */
  read(): ReadonlyMap<string, readonly LoginModule[]> | InvalidValue;
}

/** Returns the file that `-Djava.security.auth.login.config` names, or null. Does not read it yet. */
export function jaasFileOf(variables: Variables, source: Pick<SecretSource, 'readText'>): JaasFile | null {
  const option = javaSecurityOption(variables, 'auth.login.config');
  if (option === null) return null;
  const path = option.value.replace(/^file:(?:\/\/)?/, '');
  return {
    path,
    variable: option.variable,
    read() {
      const text = source.readText(path);
      if (text instanceof UnreadableFile) return new InvalidValue(`cannot be read (${text.code})`);
      return new JaasReader(text).sections();
    },
  };
}

/** Whether this variable names a JAAS file. */
export function namesJaasFile(variable: string, text: string | undefined): boolean {
  return javaSecurityOption({ [variable]: text }, 'auth.login.config') !== null;
}

/** Parses a value of `sasl.jaas.config`, which is one login module. */
export function parseLoginModule(text: string): LoginModule | InvalidValue {
  const reader = new JaasReader(text);
  const module = reader.module();
  if (module instanceof InvalidValue || reader.isAtEnd) return module;
  const remark = reader.isAtOption ? `; ${ONE_SEMICOLON}` : '';
  return new InvalidValue(`must end after the semicolon of its first login module${remark}`);
}

interface Token {
  readonly text: string;
  /** True for a word or a quoted text, false for punctuation. */
  readonly isText: boolean;
  readonly at: number;
}

/**
 * Space or a comment, a text in double or single quotes, a word, or any other character. V8 uses stack for each
 * repetition of a group. So a quoted text repeats its group once per escape, not per character, and has at most 500,000 escapes.
 */
const TOKEN =
  /\s+|\/\/[^\r\n]*|\/\*[^]*?\*\/|"([^"\\\n]*(?:\\.[^"\\\n]*){0,500000})"|'([^'\\\n]*(?:\\.[^'\\\n]*){0,500000})'|([\w$*.\-\u00a0-\uffff]+)|([^])/g;
const ESCAPES: Readonly<Record<string, string>> = { a: '\x07', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t', v: '\v' };
const CONTROL_FLAG = /^(?:required|requisite|sufficient|optional)$/i;
const ONE_SEMICOLON = 'only the last option of a module ends with a semicolon';

/** Reads the syntax of Java's login configurations. Its errors never quote the text, which contains passwords. */
class JaasReader {
  readonly #text: string;
  readonly #tokens: Token[] = [];
  #next = 0;

  constructor(text: string) {
    this.#text = text;
    for (const match of text.matchAll(TOKEN)) {
      const [, doubleQuoted, singleQuoted, word, sign] = match;
      const quoted = doubleQuoted ?? singleQuoted;
      const found = quoted === undefined ? (word ?? sign) : unescaped(quoted);
      if (found !== undefined) this.#tokens.push({ text: found, isText: sign === undefined, at: match.index });
      // The syntax breaks here. Going on would search for the end of each further quote or comment that has none.
      if (sign !== undefined && !'{}=;'.includes(sign)) break;
    }
  }

  get isAtEnd(): boolean {
    return this.#next === this.#tokens.length;
  }

  /** Whether a name and an equals sign come next. */
  get isAtOption(): boolean {
    return this.#tokens[this.#next + 1]?.text === '=';
  }

  sections(): ReadonlyMap<string, readonly LoginModule[]> | InvalidValue {
    const sections = new Map<string, LoginModule[]>();
    while (!this.isAtEnd) {
      const name = this.#takeText();
      if (name === null || !this.#take('{')) return this.#expected("a section's name and {");
      if (sections.has(name)) return this.#expected('a section whose name is new');
      const modules: LoginModule[] = [];
      while (!this.#take('}')) {
        if (this.isAtEnd || this.#tokens[this.#next + 1]?.text === '{') {
          return this.#expected('the } that closes a section');
        }
        if (modules.length > 0 && this.isAtOption) return this.#expected(`a login module or }; ${ONE_SEMICOLON}`);
        const module = this.module();
        if (module instanceof InvalidValue) return module;
        modules.push(module);
      }
      if (!this.#take(';')) return this.#expected('a semicolon after }');
      sections.set(name, modules);
    }
    return sections;
  }

  module(): LoginModule | InvalidValue {
    const className = this.#takeText();
    if (className === null) return this.#expected('the class of a login module');
    if (!CONTROL_FLAG.test(this.#takeText() ?? '')) return this.#expected("'required' after the login module's class");
    const options = new Map<string, string>();
    while (!this.#take(';')) {
      const name = this.#takeText();
      const value = name !== null && this.#take('=') ? this.#takeText() : null;
      if (name === null || value === null) return this.#expected('name="value", or the semicolon that ends the module');
      options.set(name, value);
    }
    return { className, options };
  }

  #takeText(): string | null {
    return this.#tokens[this.#next]?.isText ? this.#tokens[this.#next++]!.text : null;
  }

  #take(sign: string): boolean {
    const token = this.#tokens[this.#next];
    if (token === undefined || token.isText || token.text !== sign) return false;
    this.#next++;
    return true;
  }

  #expected(what: string): InvalidValue {
    const at = this.#tokens[this.#next]?.at;
    if (at === undefined) return new InvalidValue(`ends where JAAS needs ${what}`);
    const lines = this.#text.slice(0, at).split('\n');
    const place = `line ${lines.length}, column ${lines.at(-1)!.length + 1}`;
    // A properties file joins continued lines, so there a // would hide the rest of the module.
    const comment = this.#text.includes('\n') ? 'begins with //, not with #' : 'stands between /* and */, not behind #';
    const remark = this.#text[at] === '#' ? `; a comment ${comment}` : '';
    return new InvalidValue(`is not JAAS near ${place}, which needs ${what}${remark}`);
  }
}

function unescaped(text: string): string {
  return text.replace(/\\(?:([0-3][0-7]{2}|[0-7]{1,2})|(.))/g, (_, octal: string | undefined, other: string) =>
    octal === undefined ? (ESCAPES[other] ?? other) : String.fromCharCode(Number.parseInt(octal, 8)),
  );
}

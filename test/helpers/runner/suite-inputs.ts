/**
 * Finds the files that a suite's result depends on, in the current directory's repository. Every
 * file counts, except pages that the suite's code does not name, and test code that only other
 * suites use.
 */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import path from 'node:path';
import { readOrEmpty } from '../../../node/formats/optional-files.ts';

export interface Sources {
  /** The test files and programs that the suite starts. */
  readonly entries: readonly string[];
  /** The paths, or their beginnings, of what it reads without naming it in its code. */
  readonly reads: readonly string[];
}

/** These count only for code that names them. The examples are programs. */
const DOCUMENT = /\.md$|^docs\/(?!examples\/)|^\.(github|ci)\//;
const TEST_CODE = /^test\/.*\.ts$/;
/** It names pages for the sake of `pages()`, whose callers read them all. */
const PAGE_PARSER = 'test/helpers/repository/pages.ts';
const COMMENTS = /^\s*(\/\*[\s\S]*?\*\/|\/\/.*)/gm;

export class SuiteInputs {
  /** The hash of each file in git's index. */
  private readonly hashes = new Map<string, string>();
  private readonly references = new Map<string, string[]>();
  /** Test code that no suite is known to use. Any of them might, so it counts for all. */
  private readonly unclaimed: string[];

  /** `allEntries` are those of all suites, and any other programs. */
  constructor(allEntries: readonly string[]) {
    const index = execFileSync('git', ['ls-files', '--stage', '-z'], { maxBuffer: 2 ** 26 });
    for (const [, hash = '', file = ''] of `${index}`.matchAll(/(\d+ \w+) \d\t([^\0]+)/g))
      this.hashes.set(file, hash);
    const claimed = this.reachableFrom(allEntries);
    this.unclaimed = this.files.filter((it) => TEST_CODE.test(it) && !claimed.has(it));
  }

  list({ entries, reads }: Sources): string[] {
    const read = this.files.filter((file) => reads.some((it) => file.startsWith(it)));
    const used = this.reachableFrom([...entries, ...read, ...this.unclaimed]);
    return this.files.filter((it) => used.has(it) || !(DOCUMENT.test(it) || TEST_CODE.test(it)));
  }

  /** Changes with any input, and with `definition`. */
  keyOf(sources: Sources, definition: string): string {
    const hash = createHash('sha256').update(definition);
    for (const file of this.list(sources)) hash.update(`\0${file}\0${this.hashes.get(file)}`);
    return hash.digest('hex');
  }

  private get files(): string[] {
    return [...this.hashes.keys()];
  }

  private reachableFrom(entries: readonly string[]): Set<string> {
    const found = new Set(entries);
    for (const file of found) {
      if (!TEST_CODE.test(file)) continue;
      const references = this.references.get(file) ?? this.findReferences(file);
      this.references.set(file, references);
      for (const each of references) found.add(each);
    }
    return found;
  }

  /** The modules that a file imports, and the programs and pages that it names. */
  private findReferences(file: string): string[] {
    const code = readOrEmpty(file).replace(COMMENTS, '');
    const imports = code.match(/(?<=['"])\.[\w./-]+\.ts(?=['"])/g) ?? [];
    const folder = path.posix.dirname(file);
    const references = imports.map((it) => path.posix.join(folder, it));
    if (file === PAGE_PARSER) return references;
    const pages = /\bpages\(\)/.test(code)
      ? this.files.filter((it) => it.endsWith('.md'))
      : (code.match(/(?<=['"`])[\w/-]+\.md/g) ?? []);
    const programs = code.match(/[\w./-]+\.(js\b|(test|slow)(?=['"]))/g) ?? [];
    return [...references, ...pages, ...programs.flatMap((it) => this.findSources(it, folder))];
  }

  /** `name` is the end of a compiled file's path. An ambiguous one is taken to be in `folder`. */
  private findSources(name: string, folder: string): string[] {
    if (name.startsWith('../')) return [path.posix.join(folder, name).replace(/js$/, 'ts')];
    const ending = `/${name.replace(/^(\.*\/|dist\/)+|\.js$/g, '')}.ts`;
    const found = this.files.filter((it) => `/${it}`.endsWith(ending));
    return found.length > 1 ? found.filter((it) => it.startsWith(`${folder}/`)) : found;
  }
}

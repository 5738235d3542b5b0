/** Finds where the product points to the manual. */
import { filesIn, readFile, type SourceFile } from './source-files.ts';

/** Files that read or package the manual, or that are read only in a clone or on a control node. */
const NO_MESSAGES =
  /^node\/tools\/cli\/help\/|^deploy\/(?:debian|release)\/[\w-]+\.ts$|\.(?:md|pyc)$|Containerfile$|(?:compose\.yaml|galaxy\.yml)$/;
const SOURCE_COMMENT = /^\s*(?:\/?\*|\/\/).*|^""".*"""$/gm;

/** The product's files without source comments, and with their split strings joined. */
export function messageFiles(): SourceFile[] {
  return ['node', 'firmware-host', 'deploy', 'ansible']
    .flatMap((it) => filesIn(it, ''))
    .filter(({ name }) => !NO_MESSAGES.test(name))
    .concat(['hw/try.js', 'deploy/debian/man-page.ts'].map(readFile))
    .map(({ name, text }) => ({
      name,
      text: text.replace(SOURCE_COMMENT, '').replace(/['`](?: \+)?\n\s*f?['`]/g, ''),
    }));
}

/** Each topic after `picket help`, or in `helpCommand(…)`. A computed one is returned as code. */
export function topicsIn(text: string): string[] {
  const topics = text.matchAll(
    /(?:picket help |picket\(\s*'help |(?<!function )helpCommand\(\s*'?)([^\s'"`),;]+)/g,
  );
  return Array.from(topics, ([, topic = '']) => topic.replace(/\.$/, ''));
}

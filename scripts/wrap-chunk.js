/**
 * Moves the code of a bundled chunk into a function. V8 assumes that a module's imports, exports,
 * functions and `var`s can change, and esbuild turns every top-level `const` and class into a
 * `var`. Optimized code therefore reloads and checks each table, op code and callee at every use.
 * Inside a function, V8 sees that they are assigned only once, and compiles them as constants.
 * Without this step, a write costs 5 to 8 % more CPU time.
 */
import { parse } from 'acorn';

/** Imports and exports become copies, so no exported variable may be reassigned. */
export function wrapChunk(text) {
  const program = parse(text, { ecmaVersion: 'latest', sourceType: 'module' });
  const imports = program.body.filter(({ type }) => type === 'ImportDeclaration');
  const [list, ...others] = program.body.filter(({ type }) => type.startsWith('Export'));
  if (list !== program.body.at(-1) || others.length > 0 || list.declaration || list.source)
    throw new Error('a chunk must end with its only list of exports');
  const imported = imports.flatMap(({ specifiers }) => specifiers.map(({ local }) => local.name));
  const exported = [...new Set(list.specifiers.map(({ local }) => local.name))];
  const assigned = new Set();
  collectAssigned(program, assigned);
  const reassigned = exported.find((name) => assigned.has(name));
  if (reassigned !== undefined) throw new Error(`the export ${reassigned} must be a constant`);
  // The code keeps its lines and columns, so that the source map stays valid. The first line has
  // only the banner.
  const code = imports.reduce(blankOut, text.slice(0, list.start));
  const wrapped = `(function(${imported}){${code}\nreturn{${exported}}})(${imported})`;
  const head = imports.map(printImport).join('');
  return `${head}var{${exported}}=${wrapped};${text.slice(list.start)}`;
}

function blankOut(text, { start, end }) {
  const lines = text.slice(start, end).split('\n');
  const blank = lines.map(({ length }) => ' '.repeat(length)).join('\n');
  return text.slice(0, start) + blank + text.slice(end);
}

/** On one line. Chunks import from each other only by name. */
function printImport({ specifiers, source }) {
  const names = specifiers.map(({ imported, local }) => `${imported.name} as ${local.name}`);
  return `import{${names}}from${JSON.stringify(source.value)};`;
}

/** esbuild renames a local variable that would shadow a top-level one, so names are unambiguous. */
function collectAssigned(node, names) {
  for (const name of targetsOf(assigneeOf(node))) names.add(name);
  for (const child of Object.values(node))
    if (typeof child === 'object' && child !== null) collectAssigned(child, names);
}

function assigneeOf({ type, left, argument }) {
  if (type === 'UpdateExpression') return argument;
  const assigns = ['AssignmentExpression', 'ForInStatement', 'ForOfStatement'].includes(type);
  return assigns ? left : null;
}

/** The variables that an assignment to this pattern changes. */
function targetsOf(pattern) {
  switch (pattern?.type) {
    case 'Identifier':
      return [pattern.name];
    case 'ArrayPattern':
      return pattern.elements.flatMap(targetsOf);
    case 'ObjectPattern':
      return pattern.properties.flatMap(targetsOf);
    case 'Property':
      return targetsOf(pattern.value);
    case 'AssignmentPattern':
      return targetsOf(pattern.left);
    case 'RestElement':
      return targetsOf(pattern.argument);
    default:
      return [];
  }
}

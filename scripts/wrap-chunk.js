/**
 * Moves the code of a bundled chunk into a function. V8 assumes that a module's imports, exports,
 * functions and `var`s can change, and esbuild turns every top-level `const` and class into a
 * `var`. Optimized code therefore reloads and checks each table, op code and callee at every use.
 * Inside a function, V8 sees that they are assigned only once, and compiles them as constants.
 */

/** The banner and the imports, the code, and the exports. */
const CHUNK = /^(.*\n(?:import\s*(?:\{[^}]*\}\s*from\s*)?"[^"]*";\s*)*)([\s\S]*)(export\{[\s\S]*)$/;

/** Imports and exports become copies, so no exported variable may be reassigned. */
export function wrapChunk(text) {
  const [, head, code, tail] = CHUNK.exec(text);
  const imported = listedNames(head).map((names) => names.at(-1));
  const exported = listedNames(tail).map(([name]) => name);
  const reassigned = findReassigned(code, exported);
  if (reassigned !== undefined) throw new Error(`the export ${reassigned} must be a constant`);
  // The code keeps its lines and columns, so that the source map stays valid.
  const padding = head.replace(/.*\n/g, '\n').replace(/./g, ' ');
  const imports = head.replaceAll('\\\n', '').replaceAll('\n', ' ');
  const body = `${padding}${code}\nreturn{${exported}}`;
  return `${imports}var{${exported}}=(function(${imported}){${body}})(${imported});${tail}`;
}

/** The entries of all `{a, b as c}` lists, each split at `as`. */
function listedNames(text) {
  const entries = [...text.matchAll(/\{([^}]+)\}/g)].flatMap(([, list]) => list.split(','));
  return entries.map((entry) => entry.trim().split(/\s+as\s+/));
}

/** esbuild renames a local variable that would shadow a top-level one, so names are unambiguous. */
function findReassigned(code, names) {
  const assignment = /(?<![\w$]|\.\s?|var\s)([\w$]+)(?:(?:[-+*|&?]{1,2})?=(?!=)|\+\+|--)/g;
  const matches = [...code.matchAll(assignment), ...code.matchAll(/(?:\+\+|--)([\w$]+)[,;)}]/g)];
  const assigned = new Set(matches.map(([, name]) => name));
  return names.find((name) => assigned.has(name));
}

/** Lets messages name the program `picket`, so that tests need not know where the checkout is. */
import fs from 'node:fs';
import path from 'node:path';

/** A PATH on which `picket` is this checkout, as after an installation. */
export function pathWithPicket(searchPath = `${Reflect.get(process.env, 'PATH')}`): string {
  const folder = path.join(import.meta.dirname, 'bin');
  try {
    fs.mkdirSync(folder, { recursive: true });
    fs.symlinkSync('../../../../../deploy/bin/picket.js', path.join(folder, 'picket'));
  } catch (error) {
    if (!fs.existsSync(path.join(folder, 'picket'))) throw error;
  }
  return `${folder}${path.delimiter}${searchPath}`;
}

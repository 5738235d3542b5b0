/** The names of the trials. The release run records each one separately. */
import path from 'node:path';
import { filesDirectlyIn } from '../helpers/repository/source-files.ts';

export function listTrials(): string[] {
  const files = filesDirectlyIn('test/provisioning/trials', '.ts');
  return files.map(({ name }) => path.basename(name, '.ts'));
}

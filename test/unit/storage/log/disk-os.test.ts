import { OsDisk } from '../../../../node/storage/log/os-disk.ts';
import { diskContract } from '../../../contract/disk-contract.ts';
import { tempDir } from '../../../helpers/system/temp-dir.ts';

diskContract('real disk', () => {
  const root = tempDir();
  return {
    disk: new OsDisk(),
    root,
    run: () => {},
  };
});

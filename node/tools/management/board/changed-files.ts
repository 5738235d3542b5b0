/** Asks this board's running server which files differ from what it read at its start. */
import net from 'node:net';
import { attempt } from '../../../common/formats/optional-files.ts';
import { START_FILES, type StartFile } from '../../../server/main/start-files.ts';
import { LocalLink, localAddress } from '../../../server/net/local/local-link.ts';
import { SERVER_SOCKET } from '../../../storage/log/layout.ts';

const TIMEOUT_MS = 3000;

/** Undefined if the server is unreachable. */
export async function queryChangedFiles(dataDir: string): Promise<StartFile[] | undefined> {
  const address = attempt(() => localAddress(dataDir, SERVER_SOCKET));
  if (address === undefined) return undefined;
  const socket = net.connect(address);
  return await new Promise<StartFile[] | undefined>((resolve) => {
    const link = new LocalLink(socket, (fields) => {
      const [type, files] = [fields.get('type'), fields.get('files')];
      if (type === 'changedFiles' && Array.isArray(files))
        resolve(START_FILES.filter((it) => files.includes(it)));
    });
    socket.setTimeout(TIMEOUT_MS, () => socket.destroy());
    socket.on('close', () => resolve(undefined));
    link.send({ type: 'listChangedFiles' });
  }).finally(() => socket.destroy());
}

/** Lists the files that a server reads besides its data: zoo.cfg, secrets and certificates. */
import type { PeerConfig } from '../../../common/config/peer-config.ts';
import { listSecretFiles } from '../../../common/config/secret-checks.ts';
import { keyStoreFiles } from '../../../common/tls/stores/split-store.ts';
import { listTlsConfigs } from './store-findings.ts';

export function listInputFiles(config: PeerConfig): string[] {
  const stores = listTlsConfigs(config).flatMap((tls) => [tls.keyStore, tls.trustStore]);
  const files = [
    config.file,
    config.sasl.jaasFile,
    ...Array.from(listSecretFiles(config), ([file]) => file),
    ...stores.flatMap((store) => [store?.location, store?.passwordPath]),
    ...listTlsConfigs(config).flatMap((it) =>
      it.keyStore ? keyStoreFiles(it.keyStore.location) : [],
    ),
  ];
  return [...new Set(files)].filter((file) => file !== undefined);
}

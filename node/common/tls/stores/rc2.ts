/** RC2, which older Java and OpenSSL use for the certificates in PKCS12. Node.js has dropped it. */
import rc2 from 'node-forge/lib/rc2.js';
import util from 'node-forge/lib/util.js';

/** CBC mode. Throws if the padding is invalid. */
export function decryptRc2(key: Buffer, iv: Buffer, data: Buffer): Buffer {
  const cipher = rc2.createDecryptionCipher(key.toString('latin1'), key.length * 8);
  cipher.start(iv.toString('latin1'));
  cipher.update(util.createBuffer(data.toString('latin1')));
  if (!cipher.finish()) throw new Error('invalid padding');
  return Buffer.from(cipher.output.getBytes(), 'latin1');
}

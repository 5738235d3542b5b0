/**
 * The architectures that have a package, and the Node.js build for each. CONTRIBUTING.md says when
 * and how to update Node.js.
 */
export const NODE_VERSION = '24.24.0';

export const ARCH_NAMES = ['arm64', 'amd64', 'armhf'] as const;
export type ArchName = (typeof ARCH_NAMES)[number];

export interface Architecture {
  /** The value of `process.arch`. */
  readonly nodeArch: string;
  /** Hash of the npm package that contains the official binary. Null to use Debian's Node.js. */
  readonly nodeIntegrity: string | null;
  /** Prefix of the binutils for this architecture. */
  readonly binutils: string;
}

export const ARCHITECTURES: Readonly<Record<ArchName, Architecture>> = {
  arm64: {
    nodeArch: 'arm64',
    nodeIntegrity:
      'sha512-pxQg6NSyNSbDkc/kp1M+AiVWL5piml+GwA7qVlho/cwd' +
      'J/7EHbxWGlyM4rnaDtsSN6opRIRQb3mt0tzoslDotQ==',
    binutils: 'aarch64-linux-gnu',
  },
  amd64: {
    nodeArch: 'x64',
    nodeIntegrity:
      'sha512-xYN4A7XAcYxmqIBttSk7fqc+bJzsZoID7vOkRt0Q15P2' +
      '1Sjc9NdoOQWk94YYs8LQNaCUhN7P0Kz0quC7Q6+/TA==',
    binutils: 'x86_64-linux-gnu',
  },
  // Node.js 24 has no official 32-bit ARM build. The arm64 binutils also handle 32-bit code.
  armhf: { nodeArch: 'arm', nodeIntegrity: null, binutils: 'aarch64-linux-gnu' },
};

/** The native addon of `serialport`, relative to the checkout. */
export function serialPortFile({ nodeArch }: Architecture): string {
  return `dist/node/shared/serialport-linux-${nodeArch}.node`;
}

/**
 * Loads the native addon of `serialport` in the bundle. The build puts one addon per architecture
 * next to the bundled package. This file replaces `node-gyp-build`, which would look for the addon
 * in `node_modules`.
 */
const path = require('node:path');
const process = require('node:process');

module.exports = () => {
  const { platform, arch } = process;
  const file = path.join(__dirname, `serialport-${platform}-${arch}.node`);
  try {
    return require(file);
  } catch (error) {
    const where = 'on Linux with glibc on arm64, arm and x64';
    throw new Error(`serial ports work ${where}, not here (${platform} on ${arch})`, {
      cause: error,
    });
  }
};

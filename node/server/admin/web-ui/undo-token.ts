/** Names the copy of a deleted subtree, so that the browser finds it even after a lost reply. */

/** `zxid` is that of the preview. A token is no secret: it works only for the user who deleted. */
export function undoTokenOf(path: string, zxid: string): string {
  return `${zxid}${path}`;
}

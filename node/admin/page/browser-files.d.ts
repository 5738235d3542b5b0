/**
 * The files that a browser gets. The build makes this module of `browser/`: see bundle-web-ui.js.
 */
export declare const BROWSER_FILES: readonly {
  /** Relative to the page; empty for the page itself. Any other name changes with its content. */
  readonly name: string;
  readonly type: string;
  /** In base64. */
  readonly gzip: string;
}[];

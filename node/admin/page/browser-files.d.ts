/**
 * The web UI's static files. The build generates this module from `browser/` (bundle-web-ui.js).
 */
export declare const BROWSER_FILES: readonly {
  /** Relative URL; empty for the HTML document. All other names contain a content hash. */
  readonly name: string;
  readonly type: string;
  /** In base64. */
  readonly gzip: string;
}[];

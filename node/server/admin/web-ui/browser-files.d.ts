/** The web UI's static files. bundle-web-ui.js generates this module from `browser/`. */
export declare const BROWSER_FILES: readonly {
  /** Relative URL; empty for the HTML document. All other names contain a content hash. */
  readonly name: string;
  readonly type: string;
  /** The gzipped content, in base64. */
  readonly gzip: string;
}[];

/** The texts of kill-tree.sh and watchdog.sh. bundle-shell-scripts.js generates this module. */
export declare const KILL_SCRIPT: string;
export declare const WATCHDOG_SCRIPT: string;

/** The limits of the time for which a board is switched off. */

/** The longest off time, which is the maximum that the supervisor allows. */
export const OFF_MS_MAX = 24 * 3_600_000;
/** The shortest off time. After a shorter cut, a board might not restart. */
export const OFF_MS_MIN = 5000;
/**
 * How long a supply may keep a halted board powered without mains. An estimate: its capacitors hold
 * about 2.5 J, and it draws about 50 mW together with a Pi 5 that has `POWER_OFF_ON_HALT=1`.
 */
export const DISCHARGE_MS = 60_000;

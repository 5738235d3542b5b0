/** A sample of damage-trial.ts, denser at the journal's end. */
import { testDamage } from './damage-trial.ts';

testDamage(({ isAtEnd }, index) => index % (isAtEnd ? 4 : 47) === 0);

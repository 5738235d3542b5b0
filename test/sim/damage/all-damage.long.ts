/** Every case of damage-trial.ts. */
import { testDamage } from './damage-trial.ts';

testDamage(() => true);

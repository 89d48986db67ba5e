// The stores, archives and clusters of the last release. Every run of CI has this file, so it does
// not grow with the number of releases.
import { it } from 'vitest';
import { LAST_RELEASE } from '../../support/releases/checkout.ts';
import { storedDataContract } from './stored-data.contract.ts';
import { upgradeOneByOne } from './upgrade.contract.ts';

storedDataContract([LAST_RELEASE]);
it('upgrades its members one by one, lets one go back, and no append fails', upgradeOneByOne);

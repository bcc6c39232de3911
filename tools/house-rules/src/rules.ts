import { docCommentsRule } from './doc-comments.ts';
import { hygieneRule } from './hygiene.ts';
import { indexFilesRule } from './index-files.ts';
import { layersRule } from './layers.ts';
import { librariesRule } from './libraries.ts';
import { linksRule } from './links.ts';
import { mapRule } from './map.ts';
import { namesRule } from './names.ts';
import { pausesRule } from './pauses.ts';
import { platformsRule } from './platforms.ts';
import { realmsRule } from './realms.ts';
import { seamsRule } from './seams.ts';
import { timestampsRule } from './timestamps.ts';
import type { Rule } from './tree.ts';

/** Every rule of the house, in the order they are reported. */
export const rules: readonly Rule[] = [
  layersRule,
  librariesRule,
  namesRule,
  indexFilesRule,
  docCommentsRule,
  seamsRule,
  realmsRule,
  timestampsRule,
  pausesRule,
  platformsRule,
  hygieneRule,
  mapRule,
  linksRule,
];

// @ts-check
import { Refusal } from '../checks/refusal.mjs';
import { wordsOf } from '../checks/words.mjs';

/** The checks that `--only` and `--except` choose. An item of their lists is `PART` or `PART:SECTION`. */
export class Selection {
  #only;
  #except;

  /**
   * @param {readonly string[]} partNames
   * @param {readonly string[]} only
   * @param {readonly string[]} except
   * @throws {Refusal}
   */
  constructor(partNames, only = partNames, except = []) {
    const unknown = [...only, ...except].map(partOf).find((part) => !partNames.includes(part));
    if (unknown !== undefined)
      throw new Refusal(`there is no part ${JSON.stringify(unknown)}; the parts are ${partNames.join(', ')}`);
    this.#only = only;
    this.#except = except;
    this.isWhole = except.length === 0 && partNames.every((part) => only.includes(part));
    if (!partNames.some((part) => this.hasPart(part))) throw new Refusal('--except leaves no part');
  }

  /** @param {string} part */
  hasPart(part) {
    return this.#only.some((item) => partOf(item) === part) && !this.#except.includes(part);
  }

  /**
   * The chosen ones among all checks of a part.
   * @param {string} part
   * @param {readonly string[]} checks
   * @throws {Refusal} when a list names a section that the part does not have, or when no check of the part is chosen.
   */
  among(part, checks) {
    /** @param {string} check */
    const sectionOf = (check) => `${part}:${wordsOf(check)[0]}`;
    const sections = new Set(checks.map(sectionOf));
    const unknown = [...this.#only, ...this.#except].find((item) => item.startsWith(`${part}:`) && !sections.has(item));
    if (unknown !== undefined)
      throw new Refusal(`there is no section ${JSON.stringify(unknown)}; there are ${[...sections].join(', ')}`);
    const chosen = checks.filter(
      (check) =>
        (this.#only.includes(part) || this.#only.includes(sectionOf(check))) &&
        !this.#except.includes(sectionOf(check)),
    );
    if (chosen.length === 0) throw new Refusal(`no check of the part ${part} is chosen`);
    return chosen;
  }
}

/** @param {string} item */
function partOf(item) {
  return item.replace(/:.*/s, '');
}

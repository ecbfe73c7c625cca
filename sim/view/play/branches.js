// The scenarios that a person has tried. They last as long as the browser's tab.

/** `reached` is the latest time that was shown. An action before that time starts a new branch.
 * `draft` is an edit of `text` that has not run yet.
 * @typedef {{number: number, name: string, text: string, time: number, reached: number, draft?: string}} Branch */

/** The oldest branch gives way. */
const BRANCHES_MAX = 20;

export class Branches {
  #token = location.hash;
  /** The current branch is the last.
   * @type {Branch[]} */
  all = JSON.parse(sessionStorage.getItem(this.#token) ?? "[]");

  /** @param {string} name @param {string} text @returns {Branch} */
  make(name, text) {
    return { number: Math.max(0, ...this.all.map((b) => b.number)) + 1, name, text, time: 0, reached: 0 };
  }

  /** @param {Branch} branch */
  enter(branch) {
    this.all = [...this.all.filter((b) => b.number !== branch.number), branch].slice(-BRANCHES_MAX);
  }

  /** Stores as many of the newest branches as the browser takes. */
  store(kept = this.all) {
    try {
      sessionStorage.setItem(this.#token, JSON.stringify(kept));
    } catch {
      if (kept.length > 1) this.store(kept.slice(1));
    }
  }
}

// The search, which runs in the browser on an index that is part of the site. VitePress sends the functions of `miniSearch` to the browser
// as text, so they can use nothing else of this file.

/** The headings that TypeDoc puts within a member. Without them, a member is one hit. */
const partOfMember =
  /<h(\d) id="((type-)?parameters|returns|throws|inherited-from|overrides|extends|extended-by|(get|call)-signature)(-\d+)?".*?<\/h\1>/g;

export const search = {
  provider: 'local',
  options: {
    detailedView: true,
    _render(source, page, markdown) {
      const html = markdown.render(source, page);
      if (page.frontmatter?.search === false) return '';
      return page.relativePath.startsWith('api/') ? html.replace(partOfMember, '') : html;
    },
    miniSearch: {
      options: {
        // Drops the words of a question and the endings of words, so that "how to paginate" finds "Pagination".
        processTerm: (term) => {
          const word = term.toLowerCase();
          if (/^(an?|the|how|to|do|i|my|can)$/.test(word)) return null;
          return word.replace(/(?<=\w{4})(ions?|ing|e[ds]?|ies|y|(?<!s)s)$/, '');
        },
      },
      searchOptions: {
        // A hit has all the words. Only long words may be misspelt, or "lock" would find "clock".
        combineWith: 'AND',
        fuzzy: (word) => (word.length > 6 ? 1 : false),
        // The top of a page comes before a section, and a written page before a generated one and the changelog.
        boostDocument: (id, _word, { titles }) =>
          (titles.length === 0 ? 2 : 1) * (/^\/(api\/|source\/|changelog|reference\/commands)/.test(id) ? 0.3 : 1),
      },
    },
  },
};

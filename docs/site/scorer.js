// Ranks the results of a search. A C++ name comes early only if it is the word searched for, so that a search for
// "history" shows the guide before all members of that namespace. The other weights are Sphinx's own.
var Scorer = {
  score: ([, title, , , score]) =>
    title.endsWith("::" + new URLSearchParams(location.search).get("q").trim()) ? 12 : score,
  objNameMatch: 1, objPartialMatch: 1, objPrio: {}, objPrioDefault: 0,
  title: 15, partialTitle: 7, term: 5, partialTerm: 2,
};

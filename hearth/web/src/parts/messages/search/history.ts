// Saves the open search with the history entry. Results aren't stored, so another query's are fetched again.
import { find } from "../../../actions/messages/search.ts";
import { type Search, search, setSearch } from "../../../store/messages/search.ts";
import { keepInEntry } from "../../../ui/history/entries.ts";

function serializeQuery(): string {
  const { scope, everywhere, text, filters, sort, page, cursors = [] } = search;
  return JSON.stringify({ scope, everywhere, text, filters, sort, page, cursors: cursors.slice(0, page) });
}

export function keepSearchInHistory(): void {
  keepInEntry("search", serializeQuery, (saved) => {
    if (saved === serializeQuery()) return;
    setSearch({ ...(JSON.parse(saved) as Partial<Search>), messages: [], titles: [] });
    void find({ page: search.page });
  });
}

// Runs in the browser, and fills TypeDoc's search dialog. TypeDoc still opens it, and handles the keyboard.
import { createSearch } from './search.js';

export function startSearch(sections) {
  let search;
  const showResults = () => {
    const question = document.querySelector('#tsd-search-input').value;
    const results = question === '' ? [] : (search ??= createSearch(sections))(question);
    document.querySelector('#tsd-search-results').innerHTML = results.map(formatResult).join('');
    document.querySelector('#tsd-search-status').innerHTML =
      question !== '' && results.length === 0 ? '<div>No results. Try another word.</div>' : '';
  };

  // TypeDoc loads this script asynchronously, so the dialog may not exist yet.
  addEventListener('load', () => {
    document.querySelector('#tsd-search-input').addEventListener('input', showResults);
    // A result on the same page loads nothing, so the dialog would stay in front of it.
    document.querySelector('#tsd-search-results').addEventListener('click', () => {
      document.querySelector('#tsd-search').dispatchEvent(new Event('cancel'));
    });
    showResults();
  });
}

function formatResult({ url, page, title, excerpt }, position) {
  const name = title === page ? title : `${page} › ${title}`;
  const link = `<a tabindex="-1" href="${document.documentElement.dataset.base}${url}"><b>${name}</b><small>${excerpt}</small></a>`;
  return `<li role="option" id="result-${position}">${link}</li>`;
}

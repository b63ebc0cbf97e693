# Publishes the manual and the course on GitHub Pages, when the owner starts it. This workflow has not run yet.
name: manual
on: workflow_dispatch
permissions:
  contents: read
  pages: write
  id-token: write
concurrency: pages
jobs:
  publish:
    runs-on: ubuntu-latest
    timeout-minutes: 10
    environment:
      name: github-pages
      url: ${{ steps.deployment.outputs.page_url }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm run docs
      - uses: actions/upload-pages-artifact@v4
        with:
          path: results/manual
      - id: deployment
        uses: actions/deploy-pages@v4

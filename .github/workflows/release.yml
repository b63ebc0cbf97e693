# A version tag builds the package, and attaches it to a draft release. The owner publishes the draft.
# This workflow has not run yet.
name: release
on:
  push:
    tags: ['v[0-9]*']
permissions:
  contents: write
jobs:
  draft:
    runs-on: ubuntu-latest
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
      - run: npm run release
      # If the tag is not the version of package.json, the file does not exist, and this step fails.
      - name: Create the draft
        working-directory: results/release
        env:
          GH_TOKEN: ${{ github.token }}
        run: |
          package=relevo-${GITHUB_REF_NAME#v}.tgz
          gh release create "$GITHUB_REF_NAME" "$package" "$package.sha256" LICENCES.txt --draft --verify-tag \
            --notes "See CHANGELOG.md. Built with Node $(node --version) and npm $(npm --version)."

# Each month: one pull request for the product's packages, one for the tools, and one for the actions.
# A major version gets its own.
version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: monthly
    groups:
      product:
        dependency-type: production
        update-types: [minor, patch]
      tools:
        dependency-type: development
        update-types: [minor, patch]
    ignore:
      # Later releases need Node 22, and Relevo runs on Node 20.
      - dependency-name: '@aws-sdk/*'
      # The types are those of the oldest Node that Relevo allows.
      - dependency-name: '@types/node'
        update-types: ['version-update:semver-major']
      # Some tools need the API of TypeScript 6. The checker is `typescript-native`.
      - dependency-name: typescript
        update-types: ['version-update:semver-major']
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly
    groups:
      actions:
        patterns: ['*']

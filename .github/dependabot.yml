version: 2
updates:
  - package-ecosystem: npm
    directory: /
    schedule:
      interval: weekly
    # The bundles also contain the packages that our packages need.
    allow:
      - dependency-type: all
    groups:
      compatible:
        update-types: [minor, patch]
        # Later versions of the S3 client need Node.js 22, which would fail the whole group.
        exclude-patterns: ["@aws-sdk/*", "@smithy/*"]
      s3:
        patterns: ["@aws-sdk/*", "@smithy/*"]
    ignore:
      # The types are those of the oldest Node.js that is supported.
      - dependency-name: "@types/node"
        update-types: ["version-update:semver-major"]
      # From 2.1.13 on, the adapter refuses a path with `%2e%2e`, which is a valid part of a key.
      - dependency-name: "@hono/node-server"
        versions: [">=2.1.13"]
  - package-ecosystem: github-actions
    directory: /
    schedule:
      interval: monthly

packages:
  - packages/*
  - apps/*
  - docs
  - .config

pnpmfile: .config/pnpmfile.cjs

# Only these packages may run an install script of their own.
allowBuilds:
  esbuild: true
  bufferutil: false
  protobufjs: false
  msgpackr-extract: false

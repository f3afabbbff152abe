packages:
  - packages/*
  - apps/*
  - docs
  - .config

# Only these packages may run an install script of their own.
allowBuilds:
  esbuild: true
  bufferutil: false
  protobufjs: false
  lmdb: false
  msgpackr-extract: false

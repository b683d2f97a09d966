apiVersion: v2
name: replp2p
description: A group of PostgreSQL servers that replicate as peers, with an elected leader
version: 0.3.0
appVersion: 0.3.0
kubeVersion: ">= 1.28.0-0"

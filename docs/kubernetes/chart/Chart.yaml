apiVersion: v2
name: ringbin
description: Distributed storage cluster for files, pastes, JSON documents and S3
version: 1.3.0
appVersion: 1.3.0

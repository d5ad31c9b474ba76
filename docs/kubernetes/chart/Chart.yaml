apiVersion: v2
name: ringbin
description: Distributed storage cluster for files, pastes, JSON documents and S3
version: 2.0.0
appVersion: 2.0.0

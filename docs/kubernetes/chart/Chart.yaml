apiVersion: v2
name: ringbin
description: Distributed storage cluster for files, pastes, JSON documents and S3
version: 1.4.0
appVersion: 1.4.0

# A bucket with every kind of configuration that ringbin stores. The endpoint and the key come from the environment.

terraform {
  required_providers {
    aws = { source = "registry.terraform.io/hashicorp/aws" }
  }
}

provider "aws" {
  s3_use_path_style           = true
  skip_credentials_validation = true
  skip_metadata_api_check     = true
  skip_requesting_account_id  = true
}

resource "aws_s3_bucket" "site" {
  bucket        = "opentofu"
  force_destroy = true
  tags          = { team = "blue" }
}

resource "aws_s3_bucket_versioning" "site" {
  bucket = aws_s3_bucket.site.id
  versioning_configuration { status = "Enabled" }
}

resource "aws_s3_bucket_ownership_controls" "site" {
  bucket = aws_s3_bucket.site.id
  rule { object_ownership = "BucketOwnerEnforced" }
}

resource "aws_s3_bucket_public_access_block" "site" {
  bucket                  = aws_s3_bucket.site.id
  block_public_acls       = true
  ignore_public_acls      = true
  block_public_policy     = false
  restrict_public_buckets = false
}

resource "aws_s3_bucket_policy" "site" {
  bucket = aws_s3_bucket_public_access_block.site.bucket
  policy = jsonencode({
    Version   = "2012-10-17"
    Statement = [{ Sid = "Read", Effect = "Allow", Principal = "*", Action = "s3:GetObject", Resource = "${aws_s3_bucket.site.arn}/public/*" }]
  })
}

resource "aws_s3_bucket_cors_configuration" "site" {
  bucket = aws_s3_bucket.site.id
  cors_rule {
    id              = "uploads"
    allowed_origins = ["https://app.example.com"]
    allowed_methods = ["PUT", "POST"]
    allowed_headers = ["*"]
    expose_headers  = ["ETag"]
    max_age_seconds = 3000
  }
  cors_rule {
    allowed_origins = ["*"]
    allowed_methods = ["GET"]
  }
}

resource "aws_s3_bucket_lifecycle_configuration" "site" {
  bucket = aws_s3_bucket_versioning.site.bucket
  rule {
    id     = "everything"
    status = "Enabled"
    filter {}
    abort_incomplete_multipart_upload { days_after_initiation = 3 }
    expiration { expired_object_delete_marker = true }
    noncurrent_version_expiration {
      noncurrent_days           = 30
      newer_noncurrent_versions = 2
    }
  }
  rule {
    id     = "prefix"
    status = "Enabled"
    filter { prefix = "logs/" }
    expiration { days = 90 }
  }
  rule {
    id     = "tag"
    status = "Disabled"
    filter {
      tag {
        key   = "keep"
        value = "no"
      }
    }
    expiration { date = "2099-01-01T00:00:00Z" }
  }
  rule {
    id     = "all-filters"
    status = "Enabled"
    filter {
      and {
        prefix                   = "tmp/"
        tags                     = { stage = "draft", team = "blue" }
        object_size_greater_than = 1024
        object_size_less_than    = 1048576
      }
    }
    expiration { days = 7 }
  }
}

resource "aws_s3_object" "page" {
  bucket        = aws_s3_bucket_ownership_controls.site.bucket
  key           = "public/index.html"
  content       = "<p>Hello</p>"
  content_type  = "text/html; charset=utf-8"
  cache_control = "max-age=60"
  metadata      = { owner = "ann" }
  tags          = { stage = "final" }
}

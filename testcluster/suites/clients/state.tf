# A state in a bucket, without a provider. opentofu-encryption.sh adds the key and the encryption.

terraform {
  backend "s3" {
    bucket                      = "opentofu-state"
    use_lockfile                = true
    use_path_style              = true
    skip_credentials_validation = true
    skip_metadata_api_check     = true
    skip_requesting_account_id  = true
  }
}

variable "marker" { type = string }
variable "other" { type = string }

resource "terraform_data" "marker" {
  input = var.marker

  # During the apply, a second client must fail at another node, and be able to read who holds the lock.
  provisioner "local-exec" {
    command     = "tofu plan 2>&1 | grep 'Operation: *OperationTypeApply'"
    environment = { AWS_ENDPOINT_URL = var.other }
  }
}

output "marker" { value = terraform_data.marker.output }

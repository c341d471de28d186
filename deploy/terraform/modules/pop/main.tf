# Generates cloud-init user data that turns a new Debian machine into a Starling node.

terraform {
  required_version = ">= 1.7"
}

variable "token" {
  description = "Join token that ends in @HOST:PORT, as returned by starling_join_token."
  type        = string
  sensitive   = true

  validation {
    condition     = can(regex("^sjt1[[:graph:]]+@[[:graph:]]+:[0-9]+$", var.token))
    error_message = "The token must be a join token that ends in @HOST:PORT."
  }
}

variable "package" {
  description = "URL of the deb package, and its checksum from SHA256SUMS."
  type        = object({ url = string, sha256 = string })

  validation {
    condition     = can(regex("^https?://[^'[:space:]]+$", var.package.url)) && can(regex("^[0-9a-f]{64}$", var.package.sha256))
    error_message = "The url must be an HTTP or HTTPS URL without quotes or spaces, and sha256 must be 64 lowercase hex digits."
  }
}

variable "public_address" {
  description = "This machine's own DNS name and port, such as sin-1.chat.example.com:443. Clients and other nodes connect there, and the node listens on that port."
  type        = string
  default     = null

  validation {
    condition     = var.public_address == null || try(tonumber(regex("^[a-z0-9-]+(?:\\.[a-z0-9-]+)*:([1-9][0-9]*)$", var.public_address)[0]) <= 65535, false)
    error_message = "The public_address must be a lowercase DNS name and a port, such as sin-1.chat.example.com:443."
  }
}

variable "settings" {
  description = "Additional environment variables for the node: STARLING_JOIN, or any that `edge-node config show` lists."
  type        = map(string)
  default     = {}

  validation {
    condition     = alltrue([for name, value in var.settings : can(regex("^STARLING_[A-Z_]+$", name)) && !can(regex("\n", value))])
    error_message = "Each name must start with STARLING_, and each value must be a single line."
  }
}

locals {
  public = var.public_address == null ? {} : {
    STARLING_PUBLIC_ADDRESS = var.public_address
    STARLING_LISTEN         = replace(var.public_address, "/^.*:/", "0.0.0.0:")
  }
  settings = merge({ STARLING_LISTEN = "0.0.0.0:7400" }, local.public, var.settings, { STARLING_TOKEN = var.token })

  # Cloud-init is written in Python, so that is there; curl may not be.
  install = <<-END
    python3 -c 'import sys, urllib.request; urllib.request.urlretrieve(*sys.argv[1:])' '${var.package.url}' /var/tmp/edge-node.deb
    echo '${var.package.sha256}  /var/tmp/edge-node.deb' | sha256sum --check
    apt-get install --yes --option DPkg::Options::=--force-confold /var/tmp/edge-node.deb
    systemctl enable --now edge-node
  END
}

output "user_data" {
  description = "Cloud-init user data for the machine. It contains the join token."
  sensitive   = true
  value = "#cloud-config\n${yamlencode({
    write_files = [{
      path        = "/etc/starling/edge-node.env"
      permissions = "0600"
      content     = join("", [for name, value in local.settings : "${name}=${value}\n"])
    }]
    runcmd = [["sh", "-ec", local.install]]
  })}"
}

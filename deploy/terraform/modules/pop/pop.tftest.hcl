variables {
  token   = "sjt1.abc@203.0.113.5:7400"
  package = { url = "https://dl.example.org/edge-node_1.0.0_amd64.deb", sha256 = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855" }
}

run "a_machine_behind_a_router" {
  variables {
    settings = { STARLING_REACHABILITY = "outbound" }
  }
  assert {
    condition     = yamldecode(output.user_data).write_files[0].content == "STARLING_LISTEN=0.0.0.0:7400\nSTARLING_REACHABILITY=outbound\nSTARLING_TOKEN=sjt1.abc@203.0.113.5:7400\n"
    error_message = "The node is told something else: ${nonsensitive(output.user_data)}"
  }
  assert {
    condition     = startswith(output.user_data, "#cloud-config\n") && strcontains(yamldecode(output.user_data).runcmd[0][2], "'${var.package.url}'")
    error_message = "It is no user data that installs the package: ${nonsensitive(output.user_data)}"
  }
}

run "a_token_that_does_not_say_where" {
  command = plan
  variables {
    token = "sjt1.abc"
  }
  expect_failures = [var.token]
}

run "a_url_that_leaves_its_quotes" {
  command = plan
  variables {
    package = { url = "https://dl.example.org/' ; reboot '", sha256 = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855" }
  }
  expect_failures = [var.package]
}

run "a_setting_of_two_lines" {
  command = plan
  variables {
    settings = { STARLING_REGION = "fra\nSTARLING_CLUSTER=other" }
  }
  expect_failures = [var.settings]
}

run "a_machine_with_its_own_name" {
  variables {
    public_address = "sin-1.chat.example.com:443"
  }
  assert {
    condition     = yamldecode(output.user_data).write_files[0].content == "STARLING_LISTEN=0.0.0.0:443\nSTARLING_PUBLIC_ADDRESS=sin-1.chat.example.com:443\nSTARLING_TOKEN=${var.token}\n"
    error_message = "The node does not listen at its public address: ${nonsensitive(output.user_data)}"
  }
}

run "a_forwarded_public_port" {
  variables {
    public_address = "sin-1.chat.example.com:443"
    settings       = { STARLING_LISTEN = "10.0.0.2:7400" }
  }
  assert {
    condition     = startswith(yamldecode(output.user_data).write_files[0].content, "STARLING_LISTEN=10.0.0.2:7400\nSTARLING_PUBLIC_ADDRESS=sin-1.chat.example.com:443\n")
    error_message = "The settings do not override the listen address: ${nonsensitive(output.user_data)}"
  }
}

run "a_public_address_without_a_port" {
  command = plan
  variables {
    public_address = "sin-1.chat.example.com"
  }
  expect_failures = [var.public_address]
}

run "a_public_address_whose_port_is_too_high" {
  command = plan
  variables {
    public_address = "sin-1.chat.example.com:74000"
  }
  expect_failures = [var.public_address]
}

# Prices for `edge-node apps usage --prices`. The figures are only examples.
currency: USD
decimals: 6

messages: 1.00 per million
other_events: 0
deliveries: 0.05 per million
egress: 0.09 per GB
call_media: 0.09 per GB
connection_time: 0.08 per million minutes
peak_connections: 0
api_calls: 0.40 per million
hook_calls: 0.40 per million

storage: 0.25 per GB-month
stored_events: 0
file_storage: 0.03 per GB-month

input_tokens: 0.15 per million
output_tokens: 0.60 per million

function_calls: 0.30 per million
function_steps: 0.0002 per billion
function_memory: 0.0000125 per GB-second

import Foundation

/// The address of a node.
struct Origin: Hashable, CustomStringConvertible {
    let http: URL
    let webSocket: URL

    /// Parses `host:port` or a URL. Returns nil if it is invalid, or has more than a scheme, host and port.
    init?(_ server: String) {
        guard var parts = URLComponents(string: server.contains("://") ? server : "https://\(server)"),
            let secure = ["https": true, "wss": true, "http": false, "ws": false][parts.scheme?.lowercased() ?? ""],
            parts.host?.isEmpty == false, (1...65535).contains(parts.port ?? 443), parts.path.count <= 1,
            parts.user == nil, parts.password == nil, parts.query == nil, parts.fragment == nil
        else { return nil }
        parts.scheme = secure ? "https" : "http"
        parts.path = "/"
        guard let http = parts.url else { return nil }
        parts.scheme = secure ? "wss" : "ws"
        parts.path = "/ws"
        parts.query = "split=true"
        guard let webSocket = parts.url else { return nil }
        self.http = http
        self.webSocket = webSocket
    }

    var description: String { http.absoluteString }
    var isSecure: Bool { http.scheme == "https" }

    /// The `host:port` of an origin with TLS.
    var address: String {
        let authority = description.dropFirst("https://".count).dropLast().lowercased()
        return http.port == nil ? "\(authority):443" : authority
    }
}

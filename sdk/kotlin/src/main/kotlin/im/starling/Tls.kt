package im.starling

import im.starling.internal.errorOf
import okhttp3.OkHttpClient
import java.security.KeyStore
import java.security.cert.CertificateException
import java.security.cert.CertificateFactory
import javax.net.ssl.SSLContext
import javax.net.ssl.TrustManagerFactory
import javax.net.ssl.X509TrustManager

/**
 * Trusts the CA certificates in a PEM text instead of the system's, for a cluster with its own CA. Host names are
 * still verified. Throws [StarlingError.InvalidRequest] if the text has no valid certificate.
 */
public fun OkHttpClient.Builder.trustCertificates(pem: String): OkHttpClient.Builder {
    val invalid = "the text of ${pem.length} characters has no valid PEM certificate: pass the content of the CA file"
    val certificates = try {
        CertificateFactory.getInstance("X.509").generateCertificates(pem.byteInputStream())
    } catch (e: CertificateException) {
        throw errorOf("bad_request", invalid, e)
    }
    if (certificates.isEmpty()) throw errorOf("bad_request", invalid)

    val store = KeyStore.getInstance(KeyStore.getDefaultType()).apply { load(null, null) }
    certificates.forEachIndexed { index, certificate -> store.setCertificateEntry("ca-$index", certificate) }
    val factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm()).apply { init(store) }
    val trustManager = factory.trustManagers.filterIsInstance<X509TrustManager>().first()
    val context = SSLContext.getInstance("TLS").apply { init(null, arrayOf(trustManager), null) }
    return sslSocketFactory(context.socketFactory, trustManager)
}

/* A connection's bytes: plain, or through OpenSSL if compiled with -DTLS=1. */

#if TLS
#include <openssl/err.h>
#include <openssl/ssl.h>

/* Does the handshake on a socket that still blocks. */
static void stream_open(conn *c) {
    static SSL_CTX *context;
    if (!context) {
        context = SSL_CTX_new(TLS_client_method());
        SSL_CTX_set_min_proto_version(context, TLS1_3_VERSION);
        SSL_CTX_set_ciphersuites(context, "TLS_AES_256_GCM_SHA384"); /* the same for all servers */
        SSL_CTX_set_read_ahead(context, 1);
        SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
    }
    c->tls = SSL_new(context);
    if (!SSL_set_fd(c->tls, c->fd) || SSL_connect(c->tls) != 1)
        fail("TLS handshake");
}

static ssize_t stream_read(conn *c, char *to, size_t room) {
    size_t total = 0, got;
    while (SSL_read_ex(c->tls, to + total, room - total, &got)) {
        total += got;
        if (!SSL_has_pending(c->tls))
            return (ssize_t)total;
    }
    errno = SSL_get_error(c->tls, 0) == SSL_ERROR_WANT_READ ? EAGAIN : ECONNRESET;
    ERR_clear_error();
    return total ? (ssize_t)total : -1;
}

#define stream_write(c, bytes, count) SSL_write((c)->tls, bytes, (int)(count))
#define stream_close(c) (SSL_free((c)->tls), close((c)->fd))
#else
#define TLS 0
#define stream_open(c)
#define stream_read(c, to, room) read((c)->fd, to, room)
#define stream_write(c, bytes, count) write((c)->fd, bytes, count)
#define stream_close(c) close((c)->fd)
#endif

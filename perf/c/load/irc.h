/* Members of an IRC channel. With TLS, each line is a WebSocket frame. */

static void put_irc(conn *c, const char *text, size_t bytes) {
    if (TLS) {
        put_text(c, text, bytes);
    } else {
        char line[8192];
        put(c, line, (size_t)sprintf(line, "%.*s\r\n", (int)bytes, text));
    }
}

static void register_irc(conn *c) {
    char text[32];
    c->state = WAIT_HELLO;
    put_irc(c, text, (size_t)sprintf(text, "NICK u%d", c->token));
    put_irc(c, "USER u 0 * :u", 13);
}

static void on_irc_line(conn *c, char *line, size_t bytes) {
    char *mark = c->state == LIVE ? memchr(line, '~', bytes) : NULL;
    if (mark && mark + MARK_BYTES <= line + bytes && memmem(line, bytes, " PRIVMSG #room ", 15)) {
        delivered(mark, now_ns());
    } else if (!memcmp(line, "PING ", 5)) {
        line[1] = 'O';
        put_irc(c, line, bytes);
    } else if (c->state == WAIT_HELLO && memmem(line, bytes, " 001 ", 5)) {
        if (c->kind == SPEAKER) {
            became_live(c);
        } else {
            put_irc(c, "JOIN #room", 10);
            c->state = WAIT_READY;
        }
    } else if (c->state == WAIT_READY && memmem(line, bytes, " 366 ", 5)) {
        became_live(c);
    } else if (!memcmp(line, "ERROR ", 6)) {
        snprintf(job.trouble, sizeof job.trouble, "%.*s", (int)(bytes < 120 ? bytes : 120), line);
    }
}

static size_t on_irc(conn *c, char *in, size_t count) {
    char *line = in, *stop;
    for (; (stop = memchr(line, '\n', count - (size_t)(line - in))); line = stop + 1)
        on_irc_line(c, line, (size_t)(stop - line) - 1);
    return (size_t)(line - in);
}

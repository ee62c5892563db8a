#include "node/net/key_probe.h"

#include <errno.h>
#include <netdb.h>
#include <poll.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

// Offsets in the bytes that are sent, and in the answer. Each has a greeting, and a frame's head of two bytes.
enum {
    GREETING = 64,
    COMMAND = GREETING + 2,
    HELLO_KEY = COMMAND + 80,
    HELLO_NONCE = HELLO_KEY + 32,
    HELLO_BOX = HELLO_NONCE + 8,
    HELLO_END = HELLO_BOX + 80,
    WELCOME_NONCE = COMMAND + 8,
    WELCOME_BOX = WELCOME_NONCE + 16,
};

static bool is_under_way(const struct key_probe *p)
{
    return p->state == KEY_PROBE_CONNECTING || p->state == KEY_PROBE_READING;
}

void key_probe_end(struct key_probe *p)
{
    if (!is_under_way(p)) return;
    if (p->fd >= 0) close(p->fd);
    p->state = KEY_PROBE_FAILED;
}

void key_probe_start(struct key_probe *p, const struct address *a, const struct core_id *member)
{
    struct addrinfo hints = {.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV, .ai_socktype = SOCK_STREAM}, *found = NULL;
    char port[8];
    *p = (struct key_probe){0};
    snprintf(port, sizeof port, "%u", a->port);
    if (identity_curve_public(member, p->member_key) || getaddrinfo(a->host, port, &hints, &found)) return;
    p->state = KEY_PROBE_CONNECTING;
    p->fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
    if (p->fd < 0 || (connect(p->fd, found->ai_addr, found->ai_addrlen) && errno != EINPROGRESS)) key_probe_end(p);
    freeaddrinfo(found);
}

static bool send_hello(struct key_probe *p)
{
    static const uint8_t zeros[64];
    uint8_t nonce[crypto_box_NONCEBYTES] = "CurveZMQHELLO---";
    nonce[sizeof nonce - 1] = 1;  // the first command of its connection
    uint8_t bytes[HELLO_END] = {0xff, [9] = 0x7f, 3, 1, [GREETING] = 0x04, HELLO_END - COMMAND};
    memcpy(bytes + 12, "CURVE", sizeof "CURVE");
    memcpy(bytes + COMMAND, "\5HELLO\1", sizeof "\5HELLO\1");  // version 1.0
    crypto_box_keypair(p->own.public_key, p->own.secret_key);
    memcpy(bytes + HELLO_KEY, p->own.public_key, sizeof p->own.public_key);
    memcpy(bytes + HELLO_NONCE, nonce + 16, 8);
    return !crypto_box_easy(bytes + HELLO_BOX, zeros, sizeof zeros, nonce, p->member_key, p->own.secret_key) &&
           send(p->fd, bytes, sizeof bytes, MSG_NOSIGNAL) == sizeof bytes;
}

static bool is_welcome(const struct key_probe *p)
{
    uint8_t nonce[crypto_box_NONCEBYTES] = "WELCOME-", plain[KEY_PROBE_ANSWER];
    memcpy(nonce + 8, p->answer + WELCOME_NONCE, 16);
    return !crypto_box_open_easy(plain, p->answer + WELCOME_BOX, KEY_PROBE_ANSWER - WELCOME_BOX, nonce, p->member_key,
                                 p->own.secret_key);
}

void key_probe_step(struct key_probe *p)
{
    if (p->state == KEY_PROBE_CONNECTING) {
        if (poll(&(struct pollfd){.fd = p->fd, .events = POLLOUT}, 1, 0) <= 0) return;
        p->state = KEY_PROBE_READING;
        if (!send_hello(p)) key_probe_end(p);  // also if the connection was refused
    }
    if (p->state != KEY_PROBE_READING) return;
    const ssize_t got = recv(p->fd, p->answer + p->size, sizeof p->answer - p->size, 0);
    if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (got > 0) p->size += (uint32_t)got;
    if (got > 0 && p->size < sizeof p->answer) return;
    key_probe_end(p);
    if (got > 0 && is_welcome(p)) p->state = KEY_PROBE_PROVEN;
}

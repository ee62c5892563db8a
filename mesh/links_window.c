// Flow control of the control channel. libzmq's receive queues have no limit (socket.h), so a sender keeps its messages
// in its own bounded queues while the receiver is a window behind.
//
//   sender                                       receiver
//     | messages, while sent - their_read < WINDOW_TOKENS |
//     | CREDIT read, after each quarter of the window     |   bypasses the receiver's own queue and window
//
// Both ends count all messages after HELLO, from the channel's totals. Invariant: their_read <= the tokens sent.
#include "core/check.h"
#include "mesh/links_internal.h"

enum { REPORT_TOKENS = WINDOW_TOKENS / 4, FRAMING_BYTES = 2 * (9 + 33) };  // ZMTP and CURVE, for two frames

static uint64_t tokens_sent(const struct link *link)
{
    const struct channel *control = &link->channels[CHANNEL_CONTROL];
    return control->tx_messages + control->tx_bytes / TOKEN_BYTES;
}

bool window_is_open(const struct link *link)
{
    check(link->their_read <= tokens_sent(link));
    return tokens_sent(link) - link->their_read < WINDOW_TOKENS;
}

bool window_report(const struct link *link, struct message *out)
{
    const struct channel *control = &link->channels[CHANNEL_CONTROL];
    const uint64_t read = control->rx_messages + control->rx_bytes / TOKEN_BYTES;
    if (read - link->told_read < REPORT_TOKENS) return false;
    *out = (struct message){.type = MESSAGE_CREDIT, .credit.read = read};
    return true;
}

void window_take_report(struct link *link, uint64_t read)
{
    if (read > tokens_sent(link)) read = tokens_sent(link);
    if (read > link->their_read) link->their_read = read;
}

// One bound serves both channels: either window, and the largest message beyond it.
bool window_is_exceeded(const struct links *l, const struct channel *channel, uint64_t received)
{
    const uint64_t read = channel->rx_bytes + channel->rx_messages * FRAMING_BYTES;
    const uint64_t windows = l->options.bulk_window_bytes + (uint64_t)WINDOW_TOKENS * TOKEN_BYTES;
    return received > read + windows + socket_frame_max(&l->sockets);
}

void window_ignore(struct links *l, struct conn *c)
{
    if (++c->ignored == WINDOW_TOKENS) conn_shun(l, c, 0);
}

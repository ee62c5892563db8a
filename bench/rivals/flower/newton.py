"""The step of bench/rivals/offers.py in Flower's deployment runtime. The server polls every 20 ms, where `send_and_receive` would sleep 3 s."""
import time

import numpy as np
from flwr.app import ArrayRecord, Context, Message, RecordDict
from flwr.clientapp import ClientApp
from flwr.serverapp import Grid, ServerApp

WIDTH, POLL_S = 14, 0.02
server = ServerApp()
client = ClientApp()


def derivatives(message: Message, context: Context) -> Message:
    table = np.load(str(context.node_config["table"]))
    rows, labels, (weights,) = table[:, :-1], table[:, -1], message.content["weights"].to_numpy_ndarrays()
    chances = (1 + np.tanh(rows @ weights / 2)) / 2
    sums = [rows.T @ (chances - labels), (rows.T * (chances * (1 - chances))) @ rows]
    return Message(RecordDict({"sums": ArrayRecord(sums)}), reply_to=message)


def lead(grid: Grid, context: Context) -> None:
    while len(nodes := list(grid.get_node_ids())) < int(context.run_config["holders"]):
        time.sleep(POLL_S)
    for _ in range(int(context.run_config["steps"])):
        began, weights = time.perf_counter(), np.full(WIDTH, 0.1)
        waiting = set(grid.push_messages([Message(RecordDict({"weights": ArrayRecord([weights])}), node, "query") for node in nodes]))
        total = 0.0
        while waiting:
            time.sleep(POLL_S)
            for reply in grid.pull_messages(list(waiting)):
                waiting.remove(reply.metadata.reply_to_message_id)
                total += sum(float(one.sum()) for one in reply.content["sums"].to_numpy_ndarrays())
        print("TOOK", time.perf_counter() - began, total, flush=True)


client.query()(derivatives)
server.main()(lead)

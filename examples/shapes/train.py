"""Teaches a small net to tell bars, crosses and frames apart, on all lent machines: python3 examples/shapes/train.py"""
import torch
from torch import nn
from torch.utils.data import DataLoader, TensorDataset

import mycel.torch

EPOCHS = 3


def draw(count: int) -> TensorDataset:
    """Noisy pictures of four shapes, at random places."""
    shapes = torch.zeros(4, 5, 5)
    shapes[0, 2, :] = shapes[1, :, 2] = 1
    shapes[2, 2, :] = shapes[2, :, 2] = 1
    shapes[3, ::4, :] = shapes[3, :, ::4] = 1
    labels = torch.randint(4, (count,))
    pictures = torch.rand(count, 1, 16, 16)
    for picture, label, (top, left) in zip(pictures, labels, torch.randint(12, (count, 2)).tolist(), strict=True):
        picture[0, top:top + 5, left:left + 5] += shapes[label]
    return TensorDataset(pictures, labels)


torch.manual_seed(0)  # All members must draw the same rows.
loader = DataLoader(draw(16000), batch_size=32, shuffle=True)
unseen, answers = draw(1000).tensors
device = "cuda" if torch.cuda.is_available() else "cpu"
model = nn.Sequential(nn.Conv2d(1, 16, 3), nn.BatchNorm2d(16), nn.ReLU(), nn.Conv2d(16, 32, 3), nn.ReLU(),
                      nn.AdaptiveMaxPool2d(1), nn.Flatten(), nn.Linear(32, 4)).to(device)
optimizer = torch.optim.AdamW(model.parameters(), 0.002)

loader = mycel.torch.together(model, "shapes", optimizer=optimizer, loader=loader, epochs=EPOCHS)

for _ in range(EPOCHS):
    for pictures, labels in loader:
        optimizer.zero_grad()
        nn.functional.cross_entropy(model(pictures.to(device)), labels.to(device)).backward()
        optimizer.step()

guesses = model.eval()(unseen.to(device)).argmax(1).cpu()
print(f"{int((guesses == answers).sum())} of {len(answers)} unseen pictures are right")
torch.save(model.state_dict(), "shapes.pt")

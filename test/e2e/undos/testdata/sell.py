"""Sells one of each product that it reads, and prints the product as Python saves it."""
import json
import sys

for line in sys.stdin:
    product = json.loads(line)
    product["stock"] -= 1
    print(json.dumps(product), flush=True)

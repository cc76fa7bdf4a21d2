<?php
// Sells one of each product that it reads, and prints the product as PHP saves it.
while (($line = fgets(STDIN)) !== false) {
    $product = json_decode($line, true, flags: JSON_THROW_ON_ERROR);
    $product['stock']--;
    echo json_encode($product), "\n";
}

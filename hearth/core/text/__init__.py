"""Text as readers see it: Markdown, graphemes, words and addresses, in every script."""

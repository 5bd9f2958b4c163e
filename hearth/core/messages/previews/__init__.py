"""Link previews: finding links, parsing pages and building embeds."""

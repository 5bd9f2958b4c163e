"""Community life: scheduled events, templates, discovery, the widget and the way in."""

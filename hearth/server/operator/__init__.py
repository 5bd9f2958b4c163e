"""Services for operators: alerts, statistics, stored settings and maintenance tasks."""

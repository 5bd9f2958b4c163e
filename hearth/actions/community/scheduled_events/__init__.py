"""Operations on scheduled events, and the job that starts and ends them."""

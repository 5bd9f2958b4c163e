// Texts of polls.
import { texts } from "./index.ts";

export const polls = texts("polls", {
  one: "Choose one answer",
  several: "Choose one or more answers",
  ended: "Poll ended",
  ends: "Ends {time}",
  votes: { one: "{count} vote", other: "{count} votes" },
  share: "{percent}%",
  results: "Show results",
  hide: "Hide results",
  winner: "Most votes",
  voters: { title: "Voters", answer: "Answer", none: "No one has voted for this answer.", more: "Show more" },
  result: {
    won: "Won with {count} of {total} votes",
    tie: "It's a tie",
    empty: "No one voted",
    view: "View poll",
  },
  end: { title: "End this poll now?", text: "No one can vote any more, and the result is announced.", action: "End poll" },
  form: {
    title: "Create poll",
    intro: "Everyone in this channel can see who voted for what.",
    question: "Question",
    answer: "Answer {number}",
    remove: "Remove answer {number}",
    add: "Add answer",
    duration: "Ends after",
    multiple: "Allow several answers",
    post: "Post poll",
  },
  emoji: { choose: "Choose an emoji for {name}", remove: "Remove the emoji of {name}" },
});

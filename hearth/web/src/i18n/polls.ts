// Texts of polls.
import { texts } from "./index.ts";

export const polls = texts("polls", {
  one: "Select one answer",
  several: "Select one or more answers",
  ended: "Poll ended",
  ends: "Ends {time}",
  votes: { one: "{count} vote", other: "{count} votes" },
  share: "{percent}%",
  results: "Show results",
  hide: "Hide results",
  winner: "Most votes",
  voters: { title: "Voters", answer: "Answer", none: "No one has voted for this answer.", more: "Show more" },
  result: {
    won: { one: "Won with {votes} of {count} vote", other: "Won with {votes} of {count} votes" },
    tie: "It's a tie",
    empty: "No one voted",
    view: "View poll",
  },
  end: { title: "End this poll now?", text: "Voting will close and the results will be announced.", action: "End poll" },
  form: {
    title: "Create poll",
    intro: "Everyone in this channel can see who voted for what.",
    question: "Question",
    answer: "Answer {number}",
    remove: "Remove answer {number}",
    add: "Add answer",
    duration: "Duration",
    multiple: "Allow multiple answers",
    post: "Post poll",
    duplicate: "Two answers are the same. Change or remove one of them.",
  },
  emoji: { choose: "Choose an emoji for {name}", remove: "Remove emoji from {name}" },
});

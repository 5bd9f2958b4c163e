// The answer of a forum post: marking it, and showing it.
import { texts } from "./index.ts";

export const answers = texts("answers", {
  answer: "Answer",
  mark: "Mark as answer",
  unmark: "Unmark as answer",
  markPost: "Mark another post as answer",
  unmarkPost: "Mark as unsolved",
  jump: "Go to answer",
  inPost: "Answered in another post",
  hidden: "Answered in a post that you can't see",
  failed: "The answer couldn't be loaded.",
  choose: {
    title: "Which post answers this?",
    intro: "“{name}” will be marked as solved, and link to the post that you choose.",
    forum: "Forum",
    search: "Search posts",
    solved: "Solved",
    nothing: "No other posts found.",
  },
});

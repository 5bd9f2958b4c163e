// Where an operator gets an API key for GIF search.
export const GIF_KEY_PAGES = { KLIPY: "https://partner.klipy.com/", GIPHY: "https://developers.giphy.com/dashboard/" };

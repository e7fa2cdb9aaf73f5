package selkie

// These give the tests of running nodes access to the service's memory of past messages.

const (
	quickAnswerTime = quickAnswer
	answerLifetime  = answerTime
)

func (d *deliveries) AnswerBytes() int { return d.history.answerBytes }

func (d *deliveries) KeepAnswer(answer []byte) {
	d.history.add(messageNumber{}, outcomeAnswered, answer)
}

func (d *deliveries) ForgetOldestRequest() { d.history.drop(&d.history.byOutcome[outcomeWaits]) }
